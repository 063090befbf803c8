//! Handles the OpenTelemetry variables that the Rust SDK leaves to the application, following the
//! "Environment Variable Specification".

#![cfg_attr(not(feature = "otel"), allow(dead_code, reason = "this build only warns"))]

use leasehold::internal::input::quoted;

type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Exporter options that cannot be changed: the name, the effective value and advice for the user.
const FIXED_OPTIONS: [(&str, &str, &str); 4] = [
    (
        "PROTOCOL",
        "http/protobuf",
        "traces are sent as http/protobuf, so use that port (usually 4318)",
    ),
    ("COMPRESSION", "none", "traces are sent uncompressed"),
    ("CERTIFICATE", "", "the system certificates are used, or those in SSL_CERT_FILE"),
    ("CLIENT_CERTIFICATE", "", "send the traces through a collector on this machine"),
];

/// Reads a variable from this process's environment. An empty value counts as unset.
pub(super) fn process(name: &str) -> Option<String> {
    let value = std::env::var_os(name)?.to_string_lossy().trim().to_owned();
    Some(value).filter(|value| !value.is_empty())
}

/// Returns the name and value of the variable that sets an exporter option.
fn option(variables: Variables<'_>, option: &str) -> Option<(String, String)> {
    let names = ["TRACES_", ""].map(|signal| format!("OTEL_EXPORTER_OTLP_{signal}{option}"));
    names.into_iter().find_map(|name| variables(&name).map(|value| (name, value)))
}

fn lists(list: &str, word: &str) -> bool {
    list.split(',').any(|item| item.trim().eq_ignore_ascii_case(word))
}

/// Returns the name of the variable that configures the collector, or `None` if tracing is off.
/// `can_send` is whether this build has the `otel` feature. Adds a warning for each variable that
/// has no effect.
pub(super) fn endpoint(
    variables: Variables<'_>,
    can_send: bool,
    warnings: &mut Vec<String>,
) -> Option<String> {
    let disabled = variables("OTEL_SDK_DISABLED").unwrap_or("false".into());
    let exporters = variables("OTEL_TRACES_EXPORTER").unwrap_or("otlp".into());
    if disabled.eq_ignore_ascii_case("true") || lists(&exporters, "none") {
        return None;
    }
    let (endpoint, _) = option(variables, "ENDPOINT")?;
    if !can_send {
        warnings.push(format!(
            "tracing is disabled: {endpoint} is set, but this build lacks the `otel` feature. \
             Rebuild with --features otel, or hide this warning with -q"
        ));
        return None;
    }
    if !lists(&exporters, "otlp") {
        let exporters = quoted(exporters);
        let why = format!("OTEL_TRACES_EXPORTER is {exporters}, but only otlp is supported");
        warnings.push(format!("tracing is disabled: {why}"));
        return None;
    }
    if !disabled.eq_ignore_ascii_case("false") {
        warnings.push("OTEL_SDK_DISABLED has no effect: only `true` disables tracing".into());
    }
    for (name, fixed, advice) in FIXED_OPTIONS {
        let other = option(variables, name).filter(|(_, value)| !value.eq_ignore_ascii_case(fixed));
        warnings.extend(other.map(|(name, _)| format!("{name} has no effect: {advice}")));
    }
    Some(endpoint)
}

pub(super) fn timeout(variables: Variables<'_>) -> std::time::Duration {
    let millis = option(variables, "TIMEOUT").and_then(|(_, millis)| millis.parse::<u32>().ok());
    std::time::Duration::from_millis(millis.filter(|millis| *millis > 0).unwrap_or(10_000).into())
}

/// Whether `TRACEPARENT` is read and set.
pub(super) fn propagates(variables: Variables<'_>) -> bool {
    variables("OTEL_PROPAGATORS").is_none_or(|list| lists(&list, "tracecontext"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENDPOINT: (&str, &str) = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://user:s3cret@localhost");

    fn warnings_without_the_feature(set: &[(&str, &str)]) -> Vec<String> {
        let variables = |name: &str| Some(set.iter().find(|(it, _)| *it == name)?.1.to_owned());
        let mut warnings = Vec::new();
        assert_eq!(endpoint(&variables, false, &mut warnings), None);
        warnings
    }

    #[test]
    fn a_build_without_the_feature_warns_of_a_collector() {
        let [warning] = &warnings_without_the_feature(&[ENDPOINT])[..] else { panic!("not one") };
        assert!(warning.contains(ENDPOINT.0) && warning.contains("--features otel"), "{warning}");
        assert!(!warning.contains("s3cret"), "{warning}");
        for quiet in [
            &[][..],
            &[ENDPOINT, ("OTEL_SDK_DISABLED", "true")],
            &[ENDPOINT, ("OTEL_TRACES_EXPORTER", "none")],
        ] {
            assert_eq!(warnings_without_the_feature(quiet), [""; 0], "{quiet:?}");
        }
    }
}
