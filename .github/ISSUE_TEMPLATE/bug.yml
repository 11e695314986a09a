name: Bug
description: Varve does something other than what its manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >-
        Do not describe a vulnerability here; SECURITY.md says how to report one in private.
        Remove passwords, keys and private records from whatever you paste.
  - type: textarea
    id: behaviour
    attributes:
      label: What happened, and what did you expect?
      description: Say so first if acknowledged data was lost or a result was wrong.
    validations:
      required: true
  - type: textarea
    id: reproduction
    attributes:
      label: Steps to reproduce it
      description: Commands against `varve up`, or a short program that uses `@varve/testing`, help most.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `varve version`, the operating system, and the client library with its version.
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Health, settings and logs
      description: The output of `varve cluster health`, the settings that you changed, and the nodes' logs from that time.
      render: text
