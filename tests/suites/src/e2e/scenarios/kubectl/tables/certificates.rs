//! The certificates of servers and clients. `setup/certificates.sh` creates them, and the API server chooses its own
//! by `tls-server-name`.

use crate::e2e::scenarios::kubectl::row::Outcome::Refuses;
use crate::e2e::scenarios::kubectl::row::{Row, connecting};

const NO_AUTHORITY: &str = "server: $SERVER";
const NO_P521: &str = "the plugin's TLS library does not support P-521";
const NO_RSA_1024: &str = "the plugin's TLS library needs RSA keys of at least 2048 bits";
const UNKNOWN: &str = "unknown authority";
const UNTRUSTED: &str = "authority|issuer|signed";

pub const ROWS: &[Row] = &[
    // Servers
    connecting("certificate-authority-data")
        .cluster("server: $SERVER, certificate-authority-data: $(data ca.crt)"),
    connecting("a bundle with comments")
        .cluster("server: $SERVER, certificate-authority: $HOME/bundle")
        .setup("{ echo '# Ours'; cat $PKI/other-ca.crt; openssl x509 -text -in $PKI/ca.crt; } > bundle"),
    connecting("a wrong authority")
        .cluster("server: $SERVER, certificate-authority: $PKI/other-ca.crt")
        .refused(UNKNOWN, UNTRUSTED),
    connecting("a wrong name")
        .cluster("server: $SERVER, certificate-authority: $PKI/ca.crt, tls-server-name: wrong.invalid")
        .refused("not wrong.invalid", "wrong.invalid"),
    connecting("an expired server")
        .cluster("server: $SERVER, certificate-authority: $PKI/ca.crt, tls-server-name: expired.invalid")
        .refused("expired", "has expired|is expired|expired at|expired on"),
    connecting("a server with a client's certificate")
        .cluster("server: $SERVER, certificate-authority: $PKI/ca.crt, tls-server-name: for-clients.invalid")
        .refused("key usage", "certificate"),
    connecting("an intermediate authority")
        .cluster("server: $SERVER, certificate-authority: $PKI/ca.crt, tls-server-name: chained.invalid"),
    connecting("only the intermediate is trusted").cluster(
        "server: $SERVER, certificate-authority: $PKI/intermediate.crt, \
         tls-server-name: chained.invalid",
    ),
    connecting("only the server's certificate is trusted")
        .cluster("server: $SERVER, certificate-authority: $PKI/server.crt"),
    connecting("its own authority")
        .cluster("server: $SERVER, certificate-authority: $PKI/own.crt, tls-server-name: own.invalid"),
    connecting("its own authority, without CA:TRUE").cluster(
        "server: $SERVER, certificate-authority: $PKI/own-leaf.crt, \
         tls-server-name: own-leaf.invalid",
    ),
    connecting("its own authority, with a wrong name")
        .cluster(
            "server: $SERVER, certificate-authority: $PKI/own-misnamed.crt, \
             tls-server-name: own-misnamed.invalid",
        )
        .refused("not own-misnamed.invalid", "own-misnamed.invalid"),
    connecting("its own authority, expired")
        .cluster(
            "server: $SERVER, certificate-authority: $PKI/own-expired.crt, \
             tls-server-name: own-expired.invalid",
        )
        .refused("expired", "has expired|is expired|expired at|expired on"),
    connecting("its own authority, but another is trusted")
        .cluster("server: $SERVER, certificate-authority: $PKI/ca.crt, tls-server-name: own.invalid")
        .refused(UNKNOWN, UNTRUSTED),
    connecting("its own authority, but another key with its name is trusted")
        .cluster("server: $SERVER, certificate-authority: $PKI/twin/own.crt, tls-server-name: own.invalid")
        .refused(UNKNOWN, UNTRUSTED),
    connecting("a server with RSA-2048")
        .cluster("server: $SERVER, certificate-authority: $PKI/ca.crt, tls-server-name: server-rsa.invalid"),
    connecting("a server with P-521")
        .cluster("server: $SERVER, certificate-authority: $PKI/ca.crt, tls-server-name: server-p521.invalid")
        .but(Refuses("P-521"), NO_P521),
    connecting("a server with RSA-1024")
        .cluster(
            "server: $SERVER, certificate-authority: $PKI/ca.crt, \
             tls-server-name: server-rsa1024.invalid",
        )
        .but(Refuses("2048|RSA-1024|1024 bits"), NO_RSA_1024),
    connecting("insecure-skip-tls-verify").cluster("server: $SERVER, insecure-skip-tls-verify: true"),
    connecting("insecure-skip-tls-verify: yes").cluster("server: $SERVER, insecure-skip-tls-verify: yes"),
    connecting("insecure-skip-tls-verify beside an authority")
        .cluster("server: $SERVER, insecure-skip-tls-verify: true, certificate-authority: $PKI/ca.crt")
        .refused("insecure", "insecure"),
    // The system's authorities
    connecting("the system does not know the authority").cluster(NO_AUTHORITY).refused(UNKNOWN, UNTRUSTED),
    connecting("SSL_CERT_FILE").cluster(NO_AUTHORITY).setup("export SSL_CERT_FILE=$PKI/ca.crt"),
    connecting("SSL_CERT_DIR")
        .cluster(NO_AUTHORITY)
        .setup("mkdir d; cp $PKI/ca.crt d; export SSL_CERT_DIR=$HOME/d"),
    connecting("SSL_CERT_DIR with several directories").cluster(NO_AUTHORITY).setup(
        "mkdir d e; cp $PKI/other-ca.crt d; cp $PKI/ca.crt e; \
         export SSL_CERT_DIR=$HOME/d:$HOME/missing:$HOME/e",
    ),
    connecting("SSL_CERT_DIR beside SSL_CERT_FILE")
        .cluster(NO_AUTHORITY)
        .setup("mkdir d; cp $PKI/ca.crt d; export SSL_CERT_DIR=$HOME/d SSL_CERT_FILE=$PKI/other-ca.crt"),
    connecting("certificate-authority replaces the system's")
        .cluster("server: $SERVER, certificate-authority: $PKI/other-ca.crt")
        .setup("export SSL_CERT_FILE=$PKI/ca.crt")
        .refused(UNKNOWN, UNTRUSTED),
    // Clients
    connecting("a client with P-256")
        .user("client-certificate-data: $(data carol.crt), client-key-data: $(data carol.key)")
        .by("carol"),
    connecting("a client with P-384")
        .user("client-certificate: $PKI/p384.crt, client-key: $PKI/p384.key")
        .by("p384"),
    connecting("a client with Ed25519")
        .user("client-certificate: $PKI/ed25519.crt, client-key: $PKI/ed25519.key")
        .by("ed25519"),
    connecting("a key in PKCS #1")
        .user("client-certificate: $PKI/rsa.crt, client-key: $PKI/rsa-pkcs1.key")
        .by("rsa"),
    connecting("a key in SEC 1")
        .user("client-certificate: $PKI/carol.crt, client-key: $PKI/carol-sec1.key")
        .by("carol"),
    connecting("key and certificate in one file")
        .user("client-certificate: $PKI/carol.pem, client-key: $PKI/carol.pem")
        .by("carol"),
    connecting("a client with an intermediate")
        .user("client-certificate: $PKI/chained-client.crt, client-key: $PKI/chained-client.key")
        .by("chained-client"),
    connecting("a client with X.509 v1")
        .user("client-certificate: $PKI/version1.crt, client-key: $PKI/rsa.key")
        .by("version1"),
    connecting("X.509 v1 with a wrong key")
        .user("client-certificate: $PKI/version1.crt, client-key: $PKI/server-rsa.key")
        .refused("does not match", "does not belong to the client certificate"),
    connecting("a wrong key")
        .user("client-certificate: $PKI/carol.crt, client-key: $PKI/ca.key")
        .refused("does not match", "does not belong to the client certificate"),
    connecting("no key").user("client-certificate: $PKI/carol.crt").refused("client-key", "client-key"),
    connecting("a key without a certificate").user("token: $ALICE, client-key: $PKI/carol.key"),
    connecting("a certificate beside a token")
        .user("token: $ALICE, client-certificate: $PKI/carol.crt, client-key: $PKI/carol.key")
        .by("carol"),
    connecting("another authority's certificate beside a token")
        .user("token: $ALICE, client-certificate: $PKI/stranger.crt, client-key: $PKI/stranger.key"),
    connecting("a client with P-521")
        .user("client-certificate: $PKI/p521.crt, client-key: $PKI/p521.key")
        .by("p521")
        .but(Refuses("P-521"), NO_P521),
    connecting("a client with RSA-1024")
        .user("client-certificate: $PKI/rsa1024.crt, client-key: $PKI/rsa1024.key")
        .by("rsa1024")
        .but(Refuses("2048|RSA-1024|1024 bits"), NO_RSA_1024),
];
