//! Signatures and permissions, checked by moto with no proxy in between.

use ipledger_core::api::Kind::IPAddressClaim;
use ipledger_tests::moto::{Moto, texts};

use crate::site::Site;

const GUIDE: &str = include_str!("../../docs/providers.md");

#[test]
fn signed_requests_pass_the_policy_of_the_guide_and_an_unusable_address_is_given_back() {
    let (moto, site) = (Moto::start(), Site::for_aws());
    let url = format!("AWS_ENDPOINT_URL=http://{}", moto.server.address);
    let import =
        |variables: &str| site.run(&format!("{url} {variables}"), "import aws --class drop");
    let iam = |action: &str| {
        let (status, xml) = moto.call("iam", "", &format!("Action={action}&UserName=driver"));
        assert_eq!(status, 200, "{xml}");
        xml
    };
    let policy = GUIDE
        .split("```json")
        .nth(1)
        .unwrap()
        .split("```")
        .next()
        .unwrap();
    iam("CreateUser");
    iam(&format!(
        "PutUserPolicy&PolicyName=p&PolicyDocument={}",
        policy.replace([' ', '\n'], "")
    ));
    let key = iam("CreateAccessKey");
    let [id, secret] = ["AccessKeyId", "SecretAccessKey"].map(|name| texts(&key, name).concat());

    // As a pod with an IAM role for its service account.
    moto.call("sts", "", "Action=GetCallerIdentity");
    let token = site.folder.path().join("token");
    std::fs::write(&token, "a token").unwrap();
    let role = format!(
        "AWS_ROLE_ARN=arn:aws:iam::123456789012:role/driver AWS_WEB_IDENTITY_TOKEN_FILE={}",
        token.display()
    );
    let (code, said) = import(&role);
    assert_eq!(code, 0, "{said}");

    assert_eq!(
        moto.server
            .ask(
                "POST",
                "/moto-api/reset-auth",
                "Content-Type: text/plain\r\n",
                "0"
            )
            .0,
        200
    );
    let keys = format!("AWS_ACCESS_KEY_ID={id} AWS_SECRET_ACCESS_KEY={secret}");
    for wrong in [
        String::new(),
        format!("{keys}x"),
        format!("{keys} AWS_SESSION_TOKEN=a\u{1}b"),
    ] {
        let (code, said) = import(&wrong);
        assert!(
            code == 7 && said.contains("credentials") && !said.contains(&secret),
            "{said}"
        );
    }
    // moto's own choice is a loopback address.
    let driver = site.drive(&format!("{url} {keys}"), "aws --cluster-id one");
    site.claim("web", "drop");
    site.until_reason(IPAddressClaim, "web", "ProviderRefused");
    assert!(driver.said().contains("a reservation is released"));
    let (code, said) = import(&keys);
    assert!(code == 0 && said.contains("0 left alone"), "{said}");
}
