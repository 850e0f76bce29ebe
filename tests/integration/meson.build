# For LD_PRELOAD by test_disk_faults.py and test_fault_disk.py; into the broker under a sanitizer too, so without one itself.
shared_module('fault_disk', 'fault_disk.c',
  name_prefix: '',
  dependencies: thread_dependency,
  override_options: ['b_sanitize=none'])
# Likewise, by test_names.py.
shared_module('slow_names', 'slow_names.c',
  name_prefix: '',
  override_options: ['b_sanitize=none'])
# For stores.py.
executable('store_driver', 'store_driver.c', c_args: '-D_GNU_SOURCE', dependencies: io_dependency)
