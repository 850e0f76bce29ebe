# The judges of chaos runs; the runs themselves are tools/run_chaos.
test('chaos_checker', find_program('/usr/bin/python3'),
  args: ['-m', 'pytest', '-q', '-p', 'no:cacheprovider', files('test_checker.py', 'test_loop_checker.py',
    'test_queue_checker.py')],
  suite: 'unit')
