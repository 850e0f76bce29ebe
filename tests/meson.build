cmocka_dependency = dependency('cmocka')
subdir('unit')
subdir('sim')
subdir('scenario')
subdir('fuzz')
subdir('bench')
subdir('comparative_bench')
subdir('integration')
subdir('chaos')
subdir('registry')

test('style', python, args: [meson.project_source_root() / 'tools' / 'check_style'], suite: 'style')
test('check_layers', python, args: files('style/test_check_layers.py'), suite: 'style')
test('check_links', python, args: files('style/test_check_links.py'), suite: 'style')
test('ci_steps', python, args: files('style/test_ci_steps.py'), suite: 'style')
test('formats', python, args: [meson.project_source_root() / 'tools' / 'check_formats.py'], suite: 'style')
test('check_formats', python, args: files('style/test_check_formats.py'), suite: 'style', timeout: 120)
# A sanitizer's libraries check in their own way, and without optimisation there is no FORTIFY.
if get_option('b_sanitize') == 'none' and get_option('optimization') != '0'
  test('hardening', python,
    args: [meson.project_source_root() / 'tools' / 'check_hardening', flotillad, flotilla, plugins['flotillad'],
           plugins['flotilla']], suite: 'style')
endif
