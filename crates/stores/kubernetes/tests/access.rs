//! Logins and rights.

use std::fs;

use leasehold::{Client, Error, ErrorKind, Severity};
use leasehold_testbed::Kubernetes;

use crate::support::{key, until};

async fn lock_and_list(url: &str) -> Result<(), Error> {
    let client = Client::open(url)?;
    let name = leasehold_store::random::token()?;
    drop(client.mutex(name)?.try_lock().await?.expect("a new key is free"));
    client.store().keys("").await.map(drop)
}

pub(crate) async fn a_missing_verb_is_named_with_its_cure(cluster: &Kubernetes) {
    let verbs = ["get", "create", "update", "list", "watch", "delete"];
    for missing in &verbs[..4] {
        let namespace = cluster.namespace();
        let others: Vec<_> = verbs.into_iter().filter(|verb| verb != missing).collect();
        let (others, create) =
            (format!("--verb={}", others.join(",")), ["-n", &namespace, "create"]);
        let account = format!("--serviceaccount={namespace}:app");
        cluster.kubectl(&[&create[..], &["role", "few", &others, "--resource=leases"]].concat());
        cluster.kubectl(&[&create[..], &["rolebinding", "few", "--role=few", &account]].concat());
        let user =
            format!("token: {}, as: 'system:serviceaccount:{namespace}:app'", Kubernetes::TOKEN);
        let url = Kubernetes::url_by(&namespace, &cluster.kubeconfig(cluster.port(), &user));
        let mut said = String::new();
        // The server learns of a Role a moment after its creation.
        until(missing, async || {
            let error = lock_and_list(&url).await.expect_err(missing);
            assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
            said = error.to_string();
            said.contains(&format!("lacks the verb `{missing}`"))
        })
        .await;
        if *missing == "list" {
            let found = Client::open(&url).unwrap().examine("").await.unwrap();
            let rights = found.about("rights").next().unwrap();
            assert_eq!(rights.severity, Severity::Warning, "{rights:?}");
            assert!(rights.says.contains("`list`") && !rights.says.contains("`get`"), "{rights:?}");
            assert!(rights.change.as_ref().unwrap().ends_with(&account), "{rights:?}");
        }
        for command in said.split("kubectl ").skip(1) {
            let words = command.split_whitespace().filter(|word| *word != "&&");
            cluster.kubectl(&words.collect::<Vec<_>>());
        }
        until("the cure works", async || lock_and_list(&url).await.is_ok()).await;
    }
}

pub(crate) async fn a_refused_login_says_what_to_do(cluster: &Kubernetes) {
    let certificates = cluster.certificates();
    let by = |user: &str| Kubernetes::url_by("default", &cluster.kubeconfig(cluster.port(), user));
    let edited = |old: &str, new: &str| {
        let file = cluster.kubeconfig(cluster.port(), &format!("token: {}", Kubernetes::TOKEN));
        fs::write(&file, fs::read_to_string(&file).unwrap().replace(old, new)).unwrap();
        Kubernetes::url_by("default", &file)
    };
    let plugin = |script: &str| by(&format!("exec: {{command: sh, args: [-c, '{script}']}}"));
    let (certificate, its_key) = (certificates.client(), certificates.client_key());
    let (certificate, its_key) = (certificate.display(), its_key.display());
    for (url, kind, says) in [
        (by("token: SECRET"), ErrorKind::Denied, "refuses the credentials of the context"),
        (by(r#"token: "SECRET\n""#), ErrorKind::Denied, "line break"),
        (by("token: [SECRET"), ErrorKind::Invalid, "kubectl config view"),
        (plugin("echo SECRET; exit 3"), ErrorKind::Denied, "the plugin \"sh\" failed"),
        (plugin("echo SECRET"), ErrorKind::Denied, "gave no token"),
        (
            by(&format!("client-certificate: {certificate}, client-key: {its_key}")),
            ErrorKind::Denied,
            "\"leasehold test client\" lacks the verb `get`",
        ),
        (edited("ca.pem", "wrong-ca.pem"), ErrorKind::Denied, "in the kubeconfig"),
        (cluster.url("nowhere"), ErrorKind::Invalid, "kubectl create namespace nowhere"),
        (cluster.url("default") + "&context=other", ErrorKind::Invalid, "no context \"other\""),
        ("kubernetes://?kubeconfig=/dev/null/k".to_owned(), ErrorKind::Invalid, "cannot be read"),
    ] {
        let error = lock_and_list(&url).await.expect_err(says);
        let said = format!("{error:?} {error:#?}");
        assert!(error.kind() == kind && format!("{error}").contains(says), "{says}: {said}");
        assert!(!said.contains("SECRET") && !said.contains(Kubernetes::TOKEN), "{said}");
    }
    let unchecked = edited("certificate-authority: ", "insecure-skip-tls-verify: true, unused: ");
    for (url, severity) in
        [(unchecked, Severity::Warning), (cluster.url("default"), Severity::Fine)]
    {
        let found = Client::open(&url).unwrap().examine("").await.unwrap();
        assert_eq!(found.about("tls").next().unwrap().severity, severity, "{found:#?}");
        assert_eq!(found.about("rights").next().unwrap().severity, Severity::Fine, "{found:#?}");
        assert!(found.servers[0].version.as_ref().unwrap().starts_with("v1."), "{found:#?}");
    }
}

/// The handle reads its kubeconfig again after a broken connection.
pub(crate) async fn a_handle_stays_in_its_context(cluster: &Kubernetes) {
    let (namespace, proxy) =
        (cluster.namespace(), leasehold_testbed::Proxy::before(cluster.port()));
    let file = cluster.kubeconfig(proxy.port(), &format!("token: {}", Kubernetes::TOKEN));
    let text = fs::read_to_string(&file).unwrap();
    fs::write(&file, text.replace("user: test", &format!("user: test, namespace: {namespace}")))
        .unwrap();
    let url = format!("k8s://?kubeconfig={}&timeout=3s", file.display());
    let client =
        Client::builder().url(&url).ttl(std::time::Duration::from_mins(10)).build().unwrap();
    let _guard = client.mutex("k").unwrap().lock().await.unwrap();
    cluster.kubectl(&["-n", &namespace, "get", "lease", "k"]);
    fs::write(&file, text.replace("current-context: test", "current-context: other")).unwrap();
    proxy.forget();
    until("a request fails", async || client.store().keys("").await.is_err()).await;
    until("the same lock is seen", async || {
        client.store().keys("k").await.is_ok_and(|keys| keys == [key("k")])
    })
    .await;
}
