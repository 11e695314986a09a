name: Failing test or seed
description: A test fails on main, always or now and then, or a simulator seed finds a violation.
labels: [bug]
body:
  - type: input
    id: commit
    attributes:
      label: Commit
      description: The output of `git rev-parse HEAD`. A seed repeats its run only on the same commit.
    validations:
      required: true
  - type: textarea
    id: output
    attributes:
      label: Command and output
      description: Include the lines that start with FAILED. For a seed, include the replay command that it printed.
      render: text
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Logs and machine
      description: >-
        Attach an archive of the log directory that the run names at its end. Say how often the test fails, on which
        operating system, and with how many cores.
