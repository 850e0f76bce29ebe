cli_mirror_sources = files(
  'mirror.c',
  'mirror_check.c',
  'mirror_copy.c',
  'mirror_groups.c',
  'mirror_plan.c',
  'mirror_verify.c',
)
