# The load generator of `make race`, and the test of the benchmark's arithmetic.
executable('bench_load', files('load.c'), dependencies: [dependency('rdkafka'), thread_dependency])
test('bench_results', python, args: [files('test_results.py')], suite: 'unit')
