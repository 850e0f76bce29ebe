# The broker's object store, and the cluster's ownership of that archive.
broker_sources += files(
  'archive_owner.c',
  'archive_store.c',
)
