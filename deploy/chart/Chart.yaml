apiVersion: v2
name: gc-daemon
description: A garbage collector for Kubernetes
version: 0.1.0
appVersion: 0.1.0
