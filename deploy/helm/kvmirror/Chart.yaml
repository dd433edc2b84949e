apiVersion: v2
name: kvmirror
description: Keeps copies of key-value stores up to date
type: application
version: 1.1.0
appVersion: 1.1.0
