//! One HTTP request on its own connection.
//!
//! Connections are not reused. Closing one cancels its request at the gateway, and a failure to
//! connect proves that the request had no effect. Redirects are never followed.

use std::error::Error as StdError;
use std::sync::Arc;

use http_body_util::{BodyExt as _, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1;
use hyper::header::{self, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::client::proxy::matcher::Intercept;
use hyper_util::rt::TokioIo;
use leasehold::ErrorKind;
use leasehold_store::dial::{Stream, dial};
use leasehold_store::failure::Failure;
use leasehold_store::tls::{self, Tls};
use leasehold_store::url::{Member, without_zone};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio_rustls::TlsConnector;

use crate::address::Address;

type BoxError = Box<dyn StdError + Send + Sync>;

const USER_AGENT: &str = concat!("leasehold/", env!("CARGO_PKG_VERSION"));
const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// A connection to a gateway, on which nothing has been sent yet.
pub(crate) struct Connection<'a> {
    address: &'a Address,
    stream: Box<dyn Stream>,
}

impl<'a> Connection<'a> {
    pub(crate) async fn open(address: &'a Address) -> Result<Self, Failure> {
        let Address { server, tls, proxy, .. } = address;
        let mut stream = match proxy {
            Some(proxy) => dial_proxy(proxy).await?,
            None => dial(&server.host, server.port, None).await?,
        };
        if let Some(tls) = tls {
            if let Some(proxy) = proxy {
                stream = tunnel(stream, proxy, server).await?;
            }
            stream = secure(stream, &server.host, address.tls_config(tls)?).await?;
        }
        Ok(Self { address, stream })
    }

    /// Sends a POST if there is a `body`, and otherwise a GET.
    pub(crate) async fn exchange(
        self,
        path: &str,
        body: Option<String>,
        token: &str,
    ) -> Result<Response<Bytes>, Failure> {
        let Address { base, authority, prefix, tls, proxy, .. } = self.address;
        // Without a tunnel, the proxy reads the request and needs the whole URL.
        let proxy = proxy.as_ref().filter(|_| tls.is_none());
        let mut request = Request::builder()
            .uri(format!("{}/{path}", if proxy.is_some() { base } else { prefix }))
            .header(header::HOST, authority)
            .header(header::USER_AGENT, USER_AGENT);
        if body.is_some() {
            request = request.method(Method::POST).header(header::CONTENT_TYPE, "application/json");
        }
        if let Some(login) = proxy.and_then(Intercept::basic_auth) {
            request = request.header(header::PROXY_AUTHORIZATION, login);
        }
        if !token.is_empty() {
            let mut bearer = HeaderValue::from_str(&format!("Bearer {token}")).map_err(|_| {
                let detail = "the access token contains a line break or a control character";
                Failure::new(ErrorKind::Invalid, detail)
            })?;
            bearer.set_sensitive(true);
            request = request.header(header::AUTHORIZATION, bearer);
        }
        let read = |response: Response<Incoming>| async {
            let (head, body) = response.into_parts();
            let body = Limited::new(body, MAX_RESPONSE_BYTES).collect().await?;
            Ok(Response::from_parts(head, body.to_bytes()))
        };
        let response = send(self.stream, request.body(body.unwrap_or_default()), read).await;
        let response =
            response.map_err(|error| failed("the connection ended without a response", error))?;
        match proxy {
            Some(proxy) if response.status() == StatusCode::PROXY_AUTHENTICATION_REQUIRED => {
                Err(login_rejected(proxy, response.status(), "HTTP_PROXY"))
            }
            _ => Ok(response),
        }
    }
}

/// Drives the connection until `read` has finished with the response.
async fn send<T, F: Future<Output = Result<T, BoxError>>>(
    stream: Box<dyn Stream>,
    request: hyper::http::Result<Request<String>>,
    read: impl FnOnce(Response<Incoming>) -> F,
) -> Result<T, BoxError> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    tokio::select! {
        biased;
        Err(error) = connection.with_upgrades() => Err(error.into()),
        outcome = async { read(sender.send_request(request?).await?).await } => outcome,
    }
}

async fn dial_proxy(proxy: &Intercept) -> Result<Box<dyn Stream>, Failure> {
    let uri = proxy.uri();
    let tls = (uri.scheme_str() == Some("https")).then(Tls::default);
    let port = uri.port_u16().unwrap_or(if tls.is_some() { 443 } else { 80 });
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    dial(host, port, tls.as_ref()).await.map_err(|failure| Failure {
        detail: format!("the proxy {host}:{port}: {}", failure.detail),
        ..failure
    })
}

async fn tunnel(
    stream: Box<dyn Stream>,
    proxy: &Intercept,
    server: &Member,
) -> Result<Box<dyn Stream>, Failure> {
    let mut request = Request::connect(server.to_string()).header(header::HOST, server.to_string());
    if let Some(login) = proxy.basic_auth() {
        request = request.header(header::PROXY_AUTHORIZATION, login);
    }
    let read = |response: Response<Incoming>| async {
        let status = response.status();
        Ok(if status.is_success() { Ok(hyper::upgrade::on(response).await?) } else { Err(status) })
    };
    match send(stream, request.body(String::new()), read).await {
        Ok(Ok(tunnel)) => Ok(Box::new(TokioIo::new(tunnel))),
        Ok(Err(status)) if matches!(status.as_u16(), 401 | 407) => {
            Err(login_rejected(proxy, status, "HTTPS_PROXY"))
        }
        Ok(Err(status)) => {
            let is_denied = status == StatusCode::FORBIDDEN;
            let kind = if is_denied { ErrorKind::Denied } else { ErrorKind::Unavailable };
            let detail = format!("the proxy responded with {status}. Check HTTPS_PROXY");
            Err(Failure::new(kind, detail))
        }
        Err(error) => Err(failed("the proxy did not open a tunnel. Check HTTPS_PROXY", error)),
    }
}

fn login_rejected(proxy: &Intercept, status: StatusCode, variable: &str) -> Failure {
    let host = proxy.uri().host().unwrap_or_default();
    let detail = format!(
        "the proxy {host} responded with {status}, so the gateway was not contacted. Check the user \
         and password in {variable}"
    );
    Failure::new(ErrorKind::Denied, detail)
}

async fn secure(
    stream: Box<dyn Stream>,
    host: &str,
    config: Arc<ClientConfig>,
) -> Result<Box<dyn Stream>, Failure> {
    let name = ServerName::try_from(without_zone(host).to_owned()).map_err(|_| {
        Failure::new(ErrorKind::Invalid, format!("{host:?} is not a valid name for a certificate"))
    })?;
    match TlsConnector::from(config).connect(name, stream).await {
        Ok(stream) => Ok(Box::new(stream)),
        Err(error) => {
            Err(failed("the TLS handshake failed. Check that this port uses TLS", error.into()))
        }
    }
}

/// Converts a connection error. Any of them may be a rejected client certificate, because with TLS
/// 1.3 that only shows when the response is read.
fn failed(detail: &str, error: BoxError) -> Failure {
    match tls::refused_certificate(&*error, "ca") {
        Some(detail) => Failure::new(ErrorKind::Denied, detail),
        None => Failure::new(ErrorKind::Unavailable, detail).because(error),
    }
}
