# The load generators of `make race`, and the tests of the benchmark's arithmetic and of the repeater.
executable('bench_load', files('load.c'), dependencies: [dependency('rdkafka'), thread_dependency])
bench_repeat = executable('bench_repeat', files('repeat.c'))
executable('bench_relay', files('relay.c'), c_args: '-D_GNU_SOURCE', dependencies: thread_dependency)
test('bench_lasting', python, args: [files('test_lasting.py')], suite: 'unit')
test('bench_results', python, args: [files('test_results.py')], suite: 'unit')
test('bench_usage', python, args: [files('test_usage.py')], suite: 'unit')
test('bench_repeat', python, args: [files('test_repeat.py'), bench_repeat], suite: 'unit')
