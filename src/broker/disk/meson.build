# The checks of the disk under the data directory.
broker_sources += files(
  'alive_mark.c',
  'disk_probe.c',
  'disk_space.c',
)
