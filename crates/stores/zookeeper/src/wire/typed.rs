//! Pairs each request with its response type.

use super::failure::{Failure, FailureExt as _};
use super::message::{MultiOutcome, Request, Response, Stat};

#[derive(Debug, Clone)]
pub(in super::super) struct TypedRequest<A> {
    request: Request,
    /// Returns the response as an error if it belongs to a different kind of request.
    read: fn(Response) -> Result<A, Response>,
}

impl<A> TypedRequest<A> {
    pub(super) fn split(self) -> (Request, impl FnOnce(Response) -> Result<A, Failure> + Send) {
        let Self { request, read } = self;
        (request, move |response| read(response).map_err(|_| Failure::unexpected_response()))
    }
}

impl TypedRequest<Stat> {
    pub(in super::super) fn without_stat(self) -> TypedRequest<()> {
        TypedRequest { request: self.request, read: |response| stat(response).map(drop) }
    }
}

impl Request {
    /// The response is the node's path and the transaction that created it.
    pub(in super::super) fn join(path: String, data: Vec<u8>) -> TypedRequest<(String, i64)> {
        TypedRequest { request: Self::Join { path, data }, read: joined }
    }

    pub(in super::super) fn container(path: String) -> TypedRequest<()> {
        TypedRequest { request: Self::Container { path }, read: done }
    }

    pub(in super::super) fn create(path: String, data: Vec<u8>) -> TypedRequest<Stat> {
        TypedRequest { request: Self::Create { path, data }, read: stat }
    }

    pub(in super::super) fn set(path: String, data: Vec<u8>, version: i32) -> TypedRequest<Stat> {
        TypedRequest { request: Self::Set { path, data, version }, read: stat }
    }

    pub(in super::super) fn delete(path: String, version: i32) -> TypedRequest<()> {
        TypedRequest { request: Self::Delete { path, version }, read: done }
    }

    pub(in super::super) fn together(requests: Vec<Self>) -> TypedRequest<MultiOutcome> {
        TypedRequest { request: Self::Together(requests), read: outcome }
    }

    pub(in super::super) fn data(path: String) -> TypedRequest<(Vec<u8>, Stat)> {
        TypedRequest { request: Self::Data { path, watch: false }, read: node }
    }

    pub(in super::super) fn watched_data(path: String) -> TypedRequest<(Vec<u8>, Stat)> {
        TypedRequest { request: Self::Data { path, watch: true }, read: node }
    }

    pub(in super::super) fn children(path: String) -> TypedRequest<Vec<String>> {
        TypedRequest { request: Self::Children { path }, read: names }
    }

    pub(in super::super) fn exists(path: String) -> TypedRequest<Stat> {
        TypedRequest { request: Self::Exists { path }, read: stat }
    }

    pub(in super::super) fn sync(path: String) -> TypedRequest<()> {
        TypedRequest { request: Self::Sync { path }, read: done }
    }

    pub(in super::super) fn ephemerals() -> TypedRequest<Vec<String>> {
        TypedRequest { request: Self::Ephemerals, read: names }
    }

    pub(in super::super) fn touch() -> TypedRequest<()> {
        TypedRequest { request: Self::Touch, read: done }
    }

    pub(in super::super) fn close() -> TypedRequest<()> {
        TypedRequest { request: Self::Close, read: done }
    }
}

fn joined(response: Response) -> Result<(String, i64), Response> {
    match response {
        Response::Joined { path, created } => Ok((path, created)),
        other => Err(other),
    }
}

fn node(response: Response) -> Result<(Vec<u8>, Stat), Response> {
    match response {
        Response::Data { data, stat } => Ok((data, stat)),
        other => Err(other),
    }
}

fn stat(response: Response) -> Result<Stat, Response> {
    match response {
        Response::Stat(stat) => Ok(stat),
        other => Err(other),
    }
}

fn names(response: Response) -> Result<Vec<String>, Response> {
    match response {
        Response::Names(names) => Ok(names),
        other => Err(other),
    }
}

fn outcome(response: Response) -> Result<MultiOutcome, Response> {
    match response {
        Response::Together(outcome) => Ok(outcome),
        other => Err(other),
    }
}

fn done(response: Response) -> Result<(), Response> {
    match response {
        Response::Done => Ok(()),
        other => Err(other),
    }
}

#[cfg(test)]
mod tests {
    use leasehold_store::error::ErrorKind;

    use super::super::failure::Sign;
    use super::*;

    #[test]
    fn each_request_reads_the_answer_of_its_kind() {
        fn reads<A>(request: TypedRequest<A>) {
            let (request, read) = request.split();
            // Zeros decode as empty strings, empty lists and node metadata.
            let response = request.decode_response(&[0; 128]).unwrap();
            assert!(read(response).is_ok(), "{request:?}");
        }
        let path = || "/k".to_owned();
        reads(Request::join(path(), Vec::new()));
        reads(Request::container(path()));
        reads(Request::create(path(), Vec::new()));
        reads(Request::create(path(), Vec::new()).without_stat());
        reads(Request::set(path(), Vec::new(), 1));
        reads(Request::delete(path(), 1));
        reads(Request::together(vec![Request::Check { path: path() }]));
        reads(Request::data(path()));
        reads(Request::watched_data(path()));
        reads(Request::children(path()));
        reads(Request::exists(path()));
        reads(Request::sync(path()));
        reads(Request::ephemerals());
        reads(Request::touch());
        reads(Request::close());
    }

    /// The log must not claim that the connection broke.
    #[test]
    fn a_strange_answer_is_no_broken_connection() {
        let (_, read) = Request::children("/k".to_owned()).split();
        let failure = read(Response::Done).unwrap_err();
        assert_eq!(failure.kind, ErrorKind::Corrupt, "{failure}");
        assert_eq!(failure.sign, Sign::Cut, "the request may have been carried out");
    }
}
