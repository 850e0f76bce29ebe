# A workflow whose tests have a broker at 127.0.0.1:9092. Save it in .github/workflows/, push the image of `make image` to
# a registry, and put the image's name into the repository's variable FLOTILLA_IMAGE.
name: test

on: [push, pull_request]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    services:
      # The runner waits for the image's health check before the first step.
      flotilla:
        image: ${{ vars.FLOTILLA_IMAGE }}
        env:
          # The first member of a consumer group would wait three seconds for others.
          FLOTILLAD_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
        ports:
          - 127.0.0.1:9092:9092
    env:
      # A job with `container:` connects to flotilla:29092, and needs no ports.
      BOOTSTRAP_SERVERS: 127.0.0.1:9092
    steps:
      - name: Install a client
        run: command -v kcat || { sudo apt-get update && sudo apt-get install -y kcat; }
      - name: Run the tests # put yours here
        run: |
          echo "first order" | kcat -b "$BOOTSTRAP_SERVERS" -P -t orders
          received=$(kcat -b "$BOOTSTRAP_SERVERS" -G billing -o beginning -c 1 -q orders)
          test "$received" = "first order"
