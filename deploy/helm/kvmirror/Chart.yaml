apiVersion: v2
name: kvmirror
description: Keeps copies of key-value stores up to date
type: application
version: 0.9.0
appVersion: 0.9.0
