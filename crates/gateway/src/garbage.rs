//! Fuzzes the API with malformed requests, none of which may cause an internal server error.

use std::net::SocketAddr;

use axum::body::{Body, to_bytes};
use axum::extract::ConnectInfo;
use axum::http::{Method, Request, StatusCode};
use leasehold::{Client, clock};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::Union;
use serde_json::{Map, Value, json};
use tower_service::Service as _;

use crate::gateway::{Gateway, Settings};
use crate::routes::router;

fn value(fields: Vec<String>) -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        select(vec![0, 1, 2, 1000, 30_000, u64::from(u32::MAX), u64::MAX]).prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        select(vec!["", "k", "100/s", "0 3 * * *", "é\u{1b}\n", "{\"a\":1}"]).prop_map(Value::from),
        any::<String>().prop_map(Value::from),
    ];
    leaf.prop_recursive(2, 8, 4, move |inner| {
        prop_oneof![
            proptest::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            object(fields.clone(), inner).prop_map(Value::from),
        ]
    })
}

fn object(
    fields: Vec<String>,
    value: impl Strategy<Value = Value>,
) -> impl Strategy<Value = Map<String, Value>> {
    let fields = proptest::collection::vec((select(fields), value), 0..6);
    fields.prop_map(|fields| fields.into_iter().collect())
}

fn body(fields: Vec<String>) -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![
        8 => object(fields.clone(), value(fields))
            .prop_map(|object| json!(object).to_string().into_bytes()),
        1 => any::<Vec<u8>>(),
    ]
}

fn description() -> Value {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let api = runtime.expect("a runtime").block_on(async {
        let client = Client::open("memory:").expect("a client");
        let request = Request::get("/openapi.json").body(Body::empty()).expect("a request");
        let response = router(&Gateway::new(client, Settings::default())).call(request).await;
        to_bytes(response.expect("never fails").into_body(), usize::MAX).await
    });
    serde_json::from_slice(&api.expect("a body")).expect("a description")
}

fn with_key(path: String) -> impl Strategy<Value = String> {
    let keys = vec![
        "k",
        "a%2Fb",
        "%00",
        "%ff",
        "%",
        "é",
        "..",
        "%7B%7D",
        "",
        "k?among=%ff&prefix=x&limit=-1",
    ];
    select(keys).prop_map(move |key| path.replace("{key}", key).replace("{store}", key))
}

/// A schema's field names, including those of objects in its arrays.
fn fields(schema: &Value, api: &Value) -> Vec<String> {
    let schema = match schema["$ref"].as_str() {
        Some(place) => api.pointer(place.trim_start_matches('#')).expect("the schema"),
        None => schema,
    };
    let known = schema["properties"].as_object().into_iter().flatten();
    known
        .flat_map(|(name, field)| [vec![name.clone()], fields(&field["items"], api)].concat())
        .collect()
}

/// Generates a path and a body with that path's fields. An unknown field would be rejected before
/// any value is examined.
fn path_and_body() -> impl Strategy<Value = (String, Vec<u8>)> {
    let (api, no_body) = (description(), || vec!["other".to_owned()]);
    let described = api["paths"].as_object().expect("the paths").iter().map(|(path, methods)| {
        let schema = methods.pointer("/post/requestBody/content/application~1json/schema");
        let known = schema.map(|schema| fields(schema, &api)).filter(|names| !names.is_empty());
        (path.as_str(), known.unwrap_or_else(no_body))
    });
    let others = ["/v1/limits/{key}", "/v1/{key}"].map(|path| (path, no_body()));
    let requests = described.chain(others);
    Union::new(requests.map(|(path, fields)| (with_key(path.to_owned()), body(fields))))
}

fn method() -> impl Strategy<Value = Method> {
    select(vec![Method::POST, Method::POST, Method::POST, Method::GET, Method::PUT, Method::DELETE])
}

/// `acquire?ttl_ms=5` must not silently use the default TTL.
#[test]
fn an_unknown_parameter_is_refused_on_each_path() {
    let api = description();
    let paths = api["paths"].as_object().expect("the paths");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.expect("a runtime").block_on(async {
        let client = Client::open("memory:").expect("a client");
        let mut router = router(&Gateway::new(client, Settings::default()));
        // Skips Dapr's paths, which have a different version prefix.
        for (path, methods) in paths.iter().filter(|(path, _)| path.starts_with("/v1/")) {
            for method in methods.as_object().expect("the methods").keys() {
                let path = format!("{}?other=1", path.replace("{key}", "k"));
                let request = Request::builder().method(method.to_uppercase().as_str()).uri(&path);
                let mut request = request.body(Body::empty()).expect("a request");
                let from: SocketAddr = ([127, 0, 0, 1], 9).into();
                request.extensions_mut().insert(ConnectInfo(from));
                let status = router.call(request).await.expect("never fails").status();
                assert_eq!(status, StatusCode::UNPROCESSABLE_ENTITY, "{method} {path}");
            }
        }
    });
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn whatever_a_client_sends_gets_an_answer(
        requests in proptest::collection::vec((method(), path_and_body()), 1..10),
    ) {
        // Waits finish immediately, because the paused clock advances when idle.
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        runtime.enable_all().start_paused(true);
        runtime.build().expect("a runtime").block_on(async {
            clock::simulate();
            let client = Client::open("memory:").expect("a client");
            let mut router = router(&Gateway::new(client, Settings::default()));
            for (method, (path, body)) in requests {
                let request = Request::builder().method(&method).uri(&path);
                // A real client cannot send such a path either.
                let Ok(mut request) =
                    request.header("content-type", "application/json").body(Body::from(body.clone()))
                else {
                    continue;
                };
                let from: SocketAddr = ([127, 0, 0, 1], 9).into();
                request.extensions_mut().insert(ConnectInfo(from));
                let status = router.call(request).await.expect("never fails").status();
                assert_ne!(
                    status,
                    StatusCode::INTERNAL_SERVER_ERROR,
                    "{method} {path} {}",
                    String::from_utf8_lossy(&body)
                );
            }
        });
    }
}
