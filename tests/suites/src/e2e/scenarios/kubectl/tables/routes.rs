//! The way to the server: its URL, proxies, plain HTTP and compression.

use crate::e2e::scenarios::kubectl::row::{Row, row};

const FAR: &str = "server: $FAR_SERVER, certificate-authority: $PKI/ca.crt";
const RELAYED: &str = "server: $RELAY, certificate-authority: $PKI/ca.crt";
const NO_CREDENTIALS: &str = "! grep -i '^authorization:' requests";
const NO_GZIP: &str = "! grep -i '^accept-encoding:.*gzip' requests";

pub const ROWS: &[Row] = &[
    row("a slash after the server").cluster("server: $SERVER/, certificate-authority: $PKI/ca.crt"),
    row("a path after the server")
        .cluster("server: $RELAY/k8s/clusters/local, certificate-authority: $PKI/ca.crt")
        .via("relay")
        .check("! grep '^GET /api' requests"),
    row("a server without a scheme").cluster("server: ${PLAIN#http://}").user("").by("gateway").via("plain"),
    // Proxies
    row("socks5 resolves the name")
        .cluster("server: $FAR_SERVER, certificate-authority: $PKI/ca.crt, proxy-url: $SOCKS")
        .via("socks"),
    row("socks5 in HTTPS_PROXY").cluster(FAR).setup("export HTTPS_PROXY=$SOCKS").via("socks"),
    row("proxy-url")
        .cluster("server: $FAR_SERVER, certificate-authority: $PKI/ca.crt, proxy-url: $PROXY")
        .via("proxy"),
    row("--proxy-url wins over the kubeconfig")
        .cluster("server: $FAR_SERVER, certificate-authority: $PKI/ca.crt, proxy-url: $UNUSED")
        .typed("cm/a --proxy-url $PROXY")
        .via("proxy"),
    row("a proxy with a password")
        .cluster(FAR)
        .setup("export HTTPS_PROXY=http://me:p%40ss@${PROXY#http://}")
        .via("proxy")
        .check("grep -i '^proxy-authorization: basic bWU6cEBzcw==' requests"),
    row("https_proxy without a scheme")
        .cluster(FAR)
        .setup("export https_proxy=${PROXY#http://}")
        .via("proxy"),
    row("proxy-url wins over the environment")
        .cluster("server: $FAR_SERVER, certificate-authority: $PKI/ca.crt, proxy-url: $PROXY")
        .setup("export HTTPS_PROXY=$UNUSED NO_PROXY='*'")
        .via("proxy"),
    row("no proxy for loopback").setup("export HTTPS_PROXY=$UNUSED HTTP_PROXY=$UNUSED ALL_PROXY=$UNUSED"),
    row("a proxy with an unknown scheme")
        .cluster("server: $SERVER, certificate-authority: $PKI/ca.crt, proxy-url: ftp${UNUSED#https}")
        .refused("proxy-url", "proxy-url"),
    // Plain HTTP
    plain("no token over http"),
    plain("no --token over http").user("").typed("cm/a --token $BOB"),
    plain("no password over http").user("username: alice, password: secret"),
    plain("no exec plugin over http").user("exec: {$EXEC, interactiveMode: Never}").check("test ! -e runs"),
    plain("impersonation over http").typed("cm/a --as bob").by("gateway as bob"),
    plain("no token over http to loopback").cluster("server: $PLAIN").via("plain"),
    // Compression
    large("gzip").check("grep -i '^accept-encoding:.*gzip' requests"),
    large("--disable-compression").typed("cm/large -n bulk --disable-compression").check(NO_GZIP),
    large("disable-compression: true")
        .cluster("server: $RELAY, certificate-authority: $PKI/ca.crt, disable-compression: true")
        .check(NO_GZIP),
];

const fn plain(name: &'static str) -> Row {
    row(name)
        .cluster("server: $FAR_PLAIN, proxy-url: $PROXY")
        .by("gateway")
        .via("plain proxy")
        .check(NO_CREDENTIALS)
}

const fn large(name: &'static str) -> Row {
    row(name).cluster(RELAYED).typed("cm/large -n bulk").selects("bulk/configmap/large").via("relay")
}
