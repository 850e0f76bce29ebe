# The cluster's ownership of its archive.
broker_sources += files(
  'archive_owner.c',
)
