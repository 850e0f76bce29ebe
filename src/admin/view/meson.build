admin_sources += files(
  'health.c',
  'history.c',
  'may_stop.c',
  'observer.c',
  'view.c',
  'view_backlog.c',
  'view_json.c',
  'view_lag.c',
  'view_layout.c',
  'view_metrics.c',
  'filtered_view.c',
)
