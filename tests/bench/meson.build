# Measuring programs; tools/run_bench drives them.
executable('produce_bench', files('produce_bench.c'), dependencies: [dependency('rdkafka')])
executable('balance_bench', 'balance_bench.c', dependencies: balance_dependency)
