//! The default host names of AWS services.

/// Each partition's region prefix, domain and dual-stack domain. The last row matches any region.
const PARTITIONS: [(&str, &str, &str); 3] = [
    ("cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"),
    ("eusc-", "amazonaws.eu", "api.amazonwebservices.eu"),
    ("", "amazonaws.com", "api.aws"),
];

#[derive(Clone, Copy)]
pub(super) struct Variant {
    pub(super) is_fips: bool,
    pub(super) is_dual_stack: bool,
}

/// Whether S3, DynamoDB and STS all have FIPS endpoints in the region.
pub(super) fn has_fips(region: &str) -> bool {
    ["us-", "ca-central-", "eusc-"].iter().any(|prefix| region.starts_with(prefix))
}

pub(super) fn is_aws(host: &str) -> bool {
    let mut domains = PARTITIONS.iter().flat_map(|(_, plain, dual_stack)| [plain, dual_stack]);
    domains.any(|domain| host.ends_with(&format!(".{domain}")))
}

impl Variant {
    pub(super) fn host(self, service: &str, region: &str) -> String {
        let partition = PARTITIONS.into_iter().find(|(prefix, ..)| region.starts_with(prefix));
        let (_, domain, dual_stack_domain) = partition.expect("the last row matches any region");
        // GovCloud's standard endpoints are already FIPS endpoints, except for S3.
        let is_standard = region.starts_with("us-gov-") && service != "s3" && !self.is_dual_stack;
        let fips = if self.is_fips && !is_standard { "-fips" } else { "" };
        match (service, self.is_dual_stack) {
            (_, false) => format!("{service}{fips}.{region}.{domain}"),
            ("s3", true) => format!("s3{fips}.dualstack.{region}.{domain}"),
            (_, true) => format!("{service}{fips}.{region}.{dual_stack_domain}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected names are the ones that botocore resolves.
    #[test]
    fn host_names_match_the_aws_sdk() {
        for (service, region, is_fips, is_dual_stack, host) in [
            ("sts", "cn-north-1", false, false, "sts.cn-north-1.amazonaws.com.cn"),
            ("sts", "cn-north-1", false, true, "sts.cn-north-1.api.amazonwebservices.com.cn"),
            ("s3", "eusc-de-east-1", false, false, "s3.eusc-de-east-1.amazonaws.eu"),
            ("s3", "us-east-2", true, true, "s3-fips.dualstack.us-east-2.amazonaws.com"),
            ("s3", "us-gov-west-1", true, false, "s3-fips.us-gov-west-1.amazonaws.com"),
            ("dynamodb", "eu-west-1", false, true, "dynamodb.eu-west-1.api.aws"),
            ("dynamodb", "us-east-1", true, false, "dynamodb-fips.us-east-1.amazonaws.com"),
            ("dynamodb", "us-gov-west-1", true, false, "dynamodb.us-gov-west-1.amazonaws.com"),
            ("dynamodb", "us-gov-west-1", true, true, "dynamodb-fips.us-gov-west-1.api.aws"),
        ] {
            assert_eq!(Variant { is_fips, is_dual_stack }.host(service, region), host);
            assert!(is_aws(host));
        }
        assert!(!is_aws("notamazonaws.com"));
    }
}
