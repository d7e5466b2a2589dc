apiVersion: v2
name: shop
description: An application that brings the claim for its Service.
version: 1.0.0
