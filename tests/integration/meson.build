# For LD_PRELOAD by test_disk_faults.py and test_fault_disk.py; into the broker under a sanitizer too, so without one itself.
fault_disk = shared_module('fault_disk', 'fault_disk.c',
  name_prefix: '',
  c_args: '-fno-sanitize=all', # test_fault_disk.py loads it into Python, which lacks libFuzzer's hooks
  dependencies: thread_dependency,
  override_options: ['b_sanitize=none'])
# Likewise, by test_delay.py.
fault_clock = shared_module('fault_clock', 'fault_clock.c',
  name_prefix: '',
  c_args: ['-D_GNU_SOURCE', '-fno-sanitize=all'],
  override_options: ['b_sanitize=none'])
# Likewise, by test_names.py.
slow_names = shared_module('slow_names', 'slow_names.c',
  name_prefix: '',
  override_options: ['b_sanitize=none'])
# Likewise, by test_turns.py.
slow_inflate = shared_module('slow_inflate', 'slow_inflate.c',
  c_args: '-fno-sanitize=all',
  name_prefix: '',
  override_options: ['b_sanitize=none'])
# For stores.py.
store_driver = executable('store_driver', 'store_driver.c', c_args: '-D_GNU_SOURCE', dependencies: io_dependency)

# All that the integration tests run.
alias_target('integration_programs', flotillad, flotilla, topic_management, fault_disk, slow_names, slow_inflate,
  fault_clock, store_driver)
