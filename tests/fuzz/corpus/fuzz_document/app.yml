d: &d {a: 1.10, b: ~}
e:
  <<: [*d]
  l: [no, !!str 1, "ü\n", *d]
t: |
  x
