//! The conditions that each cloud gets, and the services that ignore them.

use leasehold::{ErrorKind, Severity};

use crate::mock::{AWS, AZURE, GOOGLE, Ignored, Mock};

#[tokio::test]
async fn a_look_alike_that_allows_two_holders_is_refused() {
    for (ignored, says) in [
        (Ignored::IsMissing, "had to be missing"),
        (Ignored::HasVersion, "had another version"),
        (Ignored::Exists, "had to exist"),
    ] {
        let mock = Mock::start().await;
        mock.state().ignored = Some(ignored);
        // The second client meets the objects that the first one has left.
        for _ in 0..2 {
            let client = mock.client("s3", AWS);
            let error = client.mutex("k").unwrap().try_lock().await.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Unsupported, "{error}");
            assert!(error.to_string().contains(says), "{error}");
        }
        assert!(mock.state().objects.keys().all(|name| name.contains("leasehold.probe")));
        let found = mock.client("s3", AWS).examine("").await.unwrap();
        assert_eq!(found.about("conditions").next().unwrap().severity, Severity::Danger);
    }
}

#[tokio::test]
async fn the_doctor_finds_a_race_with_several_winners() {
    for (ignored, severity) in [(None, Severity::Fine), (Some(Ignored::IsLatest), Severity::Danger)]
    {
        let mock = Mock::start().await;
        mock.state().ignored = ignored;
        let found = mock.client("s3", AWS).examine("").await.unwrap();
        assert_eq!(found.about("race").next().unwrap().severity, severity, "{found:#?}");
    }
}

#[tokio::test]
async fn each_cloud_gets_its_conditions_and_excludes() {
    for (scheme, variables, creation, update) in [
        ("s3", AWS, ("if-none-match", "*"), ("if-match", "\"e10")),
        ("az", AZURE, ("if-none-match", "*"), ("if-match", "\"e10")),
        ("gs", GOOGLE, ("x-goog-if-generation-match", "0"), ("x-goog-if-generation-match", "10")),
    ] {
        let mock = Mock::start().await;
        let [alice, bob] = [(); 2].map(|()| mock.client(scheme, variables).mutex("a/B").unwrap());
        let first = alice.try_lock().await.unwrap().unwrap();
        assert!(bob.try_lock().await.unwrap().is_none(), "{scheme}");
        let fence = first.fence();
        first.release().await.unwrap();
        assert!(bob.try_lock().await.unwrap().unwrap().fence() > fence, "{scheme}");
        let mut writes = mock.requests();
        writes.retain(|it| it.method == "PUT" && it.path == "/b/locks/a=2f=42.leasehold");
        assert_eq!(writes[0].header(creation.0), Some(creation.1), "{scheme}");
        let is_update = |it: &crate::mock::Request| {
            it.header(update.0).is_some_and(|version| version.starts_with(update.1))
        };
        assert!(writes.len() > 3 && writes[1..].iter().all(is_update), "{writes:#?}");
    }
}

/// The page has these numbers.
#[tokio::test]
async fn a_command_costs_three_probes_a_read_and_two_writes() {
    let mock = Mock::start().await;
    let mut methods = Vec::new();
    for _ in 0..2 {
        let client = mock.client("s3", AWS);
        client.mutex("k").unwrap().lock().await.unwrap().release().await.unwrap();
        methods = mock.requests();
    }
    methods
        .retain(|request| request.path.ends_with("/k.leasehold") || request.path.contains("probe"));
    let methods: Vec<_> = methods.iter().map(|request| &request.method).collect();
    assert_eq!(methods, ["PUT", "PUT", "PUT", "GET", "PUT", "PUT"]);
}
