"""What ../ipam.py needs to know of NetBox."""

import os
from pathlib import Path


def set_up(folder):
    os.environ.update(NETBOX_ROOT=folder, DJANGO_SETTINGS_MODULE="netbox.settings")
    Path(folder, "conf").mkdir()
    Path(folder, "conf", "configuration.py").write_text(f"""
SECRET_KEY = "for tests only " * 4
API_TOKEN_PEPPERS = {{1: SECRET_KEY}}
ALLOWED_HOSTS = ["*"]
ISOLATED_DEPLOYMENT = True
CENSUS_REPORTING_ENABLED = False
MAX_PAGE_SIZE = 3  # so that a few addresses are several pages
DATABASES = dict(default=dict(NAME="postgres", USER="postgres", HOST={folder!r}))
REDIS = dict(tasks=dict(URL="unix://{folder}/redis?db=0"), caching=dict(URL="unix://{folder}/redis?db=1"))
""")
    import django

    django.setup()


def create_database(create_tables):
    """Adds the collation and the type that NetBox's migrations would have added."""
    from django.db import connection

    with connection.cursor() as cursor:
        cursor.execute("CREATE COLLATION natural_sort (provider = icu, locale = 'und-u-kn-true'); CREATE EXTENSION ltree")
    create_tables()


def token_of(user):
    from users.models import Token

    token = Token.objects.create(user=user)
    return f"nbt_{token.key}.{token.token}"
