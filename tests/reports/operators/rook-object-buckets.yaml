# The definitions for buckets, which are a part of Rook's installation. Rook's operator serves them.
namespace: rook-ceph
definitions:
  - ObjectBucketClaim objectbucketclaims.objectbucket.io v1alpha1
  - ObjectBucket objectbuckets.objectbucket.io v1alpha1 cluster
