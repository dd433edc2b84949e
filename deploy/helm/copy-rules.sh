#!/bin/sh
# copy-rules.sh: copies the alerts into the chart, because Helm reads no file outside it.
# With a symbolic link instead, Helm would refuse to load a copy of the chart's folder.
set -eu
cd "$(dirname "$0")"
{
	echo '# Do not edit: deploy/helm/copy-rules.sh generates this from deploy/prometheus/rules.yml.'
	sed -n '/^groups:/,$p' ../prometheus/rules.yml
} >kvmirror/rules.yml
