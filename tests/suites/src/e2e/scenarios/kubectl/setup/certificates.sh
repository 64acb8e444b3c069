# shellcheck shell=bash
# Creates keys and certificates in the working directory. It uses openssl, because rcgen cannot create
# version 1 certificates, RSA keys or P-521 keys.

P256='-algorithm EC -pkeyopt ec_paramgen_curve:P-256'
P384='-algorithm EC -pkeyopt ec_paramgen_curve:P-384'
P521='-algorithm EC -pkeyopt ec_paramgen_curve:P-521'
RSA1024='-algorithm RSA -pkeyopt rsa_keygen_bits:1024'
RSA2048='-algorithm RSA -pkeyopt rsa_keygen_bits:2048'
AUTHORITY='basicConstraints=critical,CA:TRUE'
serial=0

# issue NAME KEY ISSUER DAYS EXTENSION...
issue() {
    name=$1 key=$2 issuer=$3 days=$4
    shift 4
    serial=$((serial + 1))
    printf '%s\n' "$@" > extensions
    # shellcheck disable=SC2086 # The variable has several arguments.
    openssl genpkey $key -out "$name.key"
    openssl req -new -key "$name.key" -subj "/CN=$name/O=staff" -out "$name.csr"
    if [ "$issuer" = self ]; then signer="-signkey $name.key"; else signer="-CA $issuer.crt -CAkey $issuer.key"; fi
    # shellcheck disable=SC2086 # The variable has several arguments.
    openssl x509 -req -in "$name.csr" $signer -set_serial $serial -days "$days" -extfile extensions -out "$name.crt"
}

# server NAME KEY ISSUER DAYS EXTENSION...: the API server presents it to clients that ask for NAME.invalid.
server() {
    issue "$@" "subjectAltName=DNS:$1.invalid"
    echo "$1" >> servers
}

client() {
    issue "$1" "$2" "$3" 1 extendedKeyUsage=clientAuth
}

issue ca "$P256" self 1 $AUTHORITY
issue other-ca "$P256" self 1 $AUTHORITY
issue intermediate "$P256" ca 1 $AUTHORITY
issue server "$P256" ca 1 subjectAltName=IP:127.0.0.1,DNS:localhost,DNS:api.invalid extendedKeyUsage=serverAuth

# A certificate for 0 days expires within a second.
server expired "$P256" ca 0
server own-expired "$P256" self 0 $AUTHORITY
server own "$P256" self 1 $AUTHORITY
server own-leaf "$P256" self 1
server chained "$P256" intermediate 1
server for-clients "$P256" ca 1 extendedKeyUsage=clientAuth
server server-rsa "$RSA2048" ca 1
server server-p521 "$P521" ca 1
server server-rsa1024 "$RSA1024" ca 1
cat intermediate.crt >> chained.crt
issue own-misnamed "$P256" self 1 $AUTHORITY subjectAltName=DNS:elsewhere.invalid
echo own-misnamed >> servers
# The same subject and name as `own`, with another key.
mkdir twin
(cd twin && server own "$P256" self 1 $AUTHORITY)

client carol "$P256" ca
client p384 "$P384" ca
client p521 "$P521" ca
client rsa "$RSA2048" ca
client rsa1024 "$RSA1024" ca
client ed25519 '-algorithm ED25519' ca
client stranger "$P256" other-ca
client chained-client "$P256" intermediate
cat intermediate.crt >> chained-client.crt
cat carol.key carol.crt > carol.pem
openssl pkey -in rsa.key -traditional -out rsa-pkcs1.key
{ openssl ecparam -name prime256v1; openssl ec -in carol.key; } > carol-sec1.key

# OpenSSL 3.2 and later need -x509v1 for version 1. Earlier releases do not have that flag.
openssl req -new -key rsa.key -subj /CN=version1/O=staff -out version1.csr
openssl req -x509v1 -config /dev/null -in version1.csr -CA ca.crt -CAkey ca.key -out version1.crt ||
    openssl x509 -req -in version1.csr -CA ca.crt -CAkey ca.key -set_serial 100 -out version1.crt
openssl x509 -in version1.crt -noout -text | grep -q 'Version: 1 '
