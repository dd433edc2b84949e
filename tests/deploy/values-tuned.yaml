# Values that add labels and annotations, and change the probes and the security context.
commonLabels: {cost: "007"}
deploymentAnnotations: {example.org/reload: "true"}
securityContext: {privileged: false}
livenessProbe: {failureThreshold: 12}
readinessProbe: {periodSeconds: 1}
startupProbe: {enabled: true, periodSeconds: 2}
check:
  podLabels: {sidecar.istio.io/inject: "false"}
  podAnnotations: {linkerd.io/inject: disabled}
