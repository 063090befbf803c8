//! Pairs each request with its response type.

use super::failure::{Failure, FailureExt as _};
use super::message::{Answer, Request, Stat, TogetherOutcome};

#[derive(Debug, Clone)]
pub(in super::super) struct TypedRequest<A> {
    request: Request,
    /// Returns the response as an error if it belongs to a different kind of request.
    read: fn(Answer) -> Result<A, Answer>,
}

impl<A> TypedRequest<A> {
    pub(super) fn split(self) -> (Request, impl FnOnce(Answer) -> Result<A, Failure> + Send) {
        let Self { request, read } = self;
        (request, move |answer| read(answer).map_err(|_| Failure::strange_answer()))
    }
}

impl TypedRequest<Stat> {
    pub(in super::super) fn without_stat(self) -> TypedRequest<()> {
        TypedRequest { request: self.request, read: |answer| stat(answer).map(drop) }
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

    pub(in super::super) fn together(requests: Vec<Self>) -> TypedRequest<TogetherOutcome> {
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

fn joined(answer: Answer) -> Result<(String, i64), Answer> {
    match answer {
        Answer::Joined { path, created } => Ok((path, created)),
        other => Err(other),
    }
}

fn node(answer: Answer) -> Result<(Vec<u8>, Stat), Answer> {
    match answer {
        Answer::Data { data, stat } => Ok((data, stat)),
        other => Err(other),
    }
}

fn stat(answer: Answer) -> Result<Stat, Answer> {
    match answer {
        Answer::Stat(stat) => Ok(stat),
        other => Err(other),
    }
}

fn names(answer: Answer) -> Result<Vec<String>, Answer> {
    match answer {
        Answer::Names(names) => Ok(names),
        other => Err(other),
    }
}

fn outcome(answer: Answer) -> Result<TogetherOutcome, Answer> {
    match answer {
        Answer::Together(outcome) => Ok(outcome),
        other => Err(other),
    }
}

fn done(answer: Answer) -> Result<(), Answer> {
    match answer {
        Answer::Done => Ok(()),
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
            let answer = request.answer(&[0; 128]).unwrap();
            assert!(read(answer).is_ok(), "{request:?}");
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
        let failure = read(Answer::Done).unwrap_err();
        assert_eq!(failure.kind, ErrorKind::Corrupt, "{failure}");
        assert_eq!(failure.sign, Sign::Cut, "the request may have been carried out");
    }
}
