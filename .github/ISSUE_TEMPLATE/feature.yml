name: Feature
description: Something that you cannot do with Varve, or only with difficulty.
labels: [enhancement]
body:
  - type: textarea
    id: problem
    attributes:
      label: What are you trying to do?
      description: Describe the task, and what you do about it today.
    validations:
      required: true
  - type: textarea
    id: proposal
    attributes:
      label: What would help?
      description: Sketch the call, command or setting. If Kafka or another system has it, link to its documentation.
