name: Set up the runner
description: Provides what the scripts in .ci need. They install everything else.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
      with:
        node-version: 26
        package-manager-cache: false
    - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3
      with:
        micromamba-version: 2.8.1-0
        init-shell: none
    # The tests of a full disk mount a tmpfs in a user namespace, which Ubuntu forbids by default.
    - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
