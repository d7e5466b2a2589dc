//! hyper refuses a request head that is too long or no HTTP by itself, without a body and without a hook. This holds its
//! answer back, and sends one that says what to do.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use serde_json::json;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::time::timeout;

/// A long URI gets this too: it fills the buffer before it reaches hyper's limit for 414.
const TOO_LONG: &str = "HTTP/1.1 431 Request Header Fields Too Large\r\n";
const MALFORMED: &str = "HTTP/1.1 400 Bad Request\r\n";
/// How long the rest of the request is read. Closing before that resets the connection, and the answer is lost.
const LINGER: Duration = Duration::from_secs(1);

/// A connection that passes on everything but those refusals.
pub(super) struct Explained<S> {
    socket: S,
    /// The first line of the one that was held back.
    refusal: Option<&'static str>,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Explained<S> {
    pub(super) fn new(socket: S) -> Self {
        Explained {
            socket,
            refusal: None,
        }
    }

    /// Sends the answer that was held back, if there is one.
    pub(super) async fn finish(&mut self) -> io::Result<()> {
        let Some(refusal) = self.refusal else {
            return Ok(());
        };
        let too_long = format!(
            "the URI and headers of the request exceed {} KiB, or there are more than 100 headers; shorten the selectors, the token or the cookies",
            super::BUFFER / 1024
        );
        let malformed = "the first line or a header of the request is not HTTP/1.1; percent-encode spaces and control \
                         characters in the URI, and check the headers";
        let (code, reason, message) = match refusal {
            TOO_LONG => (431, "RequestEntityTooLarge", too_long.as_str()),
            _ => (400, "BadRequest", malformed),
        };
        let body =
            json!({"apiVersion": "v1", "kind": "Status", "metadata": {}, "status": "Failure",
            "code": code, "reason": reason, "message": message})
            .to_string();
        let answer = format!(
            "{refusal}Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
            body.len()
        );
        self.socket.write_all(answer.as_bytes()).await?;
        self.socket.shutdown().await?;
        timeout(
            LINGER,
            tokio::io::copy(&mut self.socket, &mut tokio::io::sink()),
        )
        .await?
        .map(drop)
    }
}

/// The first line of an answer, if it is one of those refusals. Those of the API have a content type, because each
/// is an `ApiError`.
fn refusal(head: &[u8]) -> Option<&'static str> {
    let mut lines = [TOO_LONG, MALFORMED].into_iter();
    let line = lines.find(|line| head.starts_with(line.as_bytes()))?;
    (!String::from_utf8_lossy(head).contains("\r\ncontent-type:")).then_some(line)
}

impl<S: AsyncRead + Unpin> AsyncRead for Explained<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(cx, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Explained<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if let [head] = parts
            && let Some(refusal) = refusal(head)
        {
            self.refusal = Some(refusal);
            return Poll::Ready(Ok(head.len()));
        }
        Pin::new(&mut self.socket).poll_write_vectored(cx, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.refusal {
            Some(_) => Poll::Ready(Ok(())),
            None => Pin::new(&mut self.socket).poll_shutdown(cx),
        }
    }
}
