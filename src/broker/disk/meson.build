# The checks of the disk under the data directory.
broker_sources += files(
  'alive_mark.c',
  'disk_pulse.c',
  'disk_room.c',
)
