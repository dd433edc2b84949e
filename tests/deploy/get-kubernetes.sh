#!/bin/bash
# get-kubernetes.sh [--path]: Kubernetes and Helm for the tests. See get-conda.sh.
KUBERNETES=1.34.3 HELM=4.2.0
exec "$(dirname "$0")/../fixtures/get-conda.sh" "Kubernetes and Helm" "kubernetes-$KUBERNETES-helm-$HELM" \
	"$(echo kubernetes-{server,node,client}=$KUBERNETES) kubernetes-helm=$HELM" "$@"
