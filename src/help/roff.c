/* SPDX-License-Identifier: Apache-2.0
 *
 * roff.c -- see roff.h.
 */
#include "help/roff.h"

#include "base/version.h"

#include <ctype.h>
#include <stdio.h>

static void print_escaped(const char *text)
{
    fputs("\\&", stdout); /* a dot at the start of a line would be a request */
    for (; *text != 0; text++) {
        switch (*text) {
        case '\\':
            fputs("\\e", stdout);
            break;
        case '-':
            fputs("\\-", stdout);
            break;
        case '\'':
            fputs("\\(aq", stdout);
            break;
        case '`':
            fputs("\\(ga", stdout);
            break;
        case '^':
            fputs("\\(ha", stdout);
            break;
        case '~':
            fputs("\\(ti", stdout);
            break;
        case '\n':
            fputs(text[1] == ' ' || text[1] == '\n' ? "\n.br\n\\&" : "\n\\&", stdout);
            break;
        default:
            putchar(*text);
        }
    }
}

static void print_after(const char *requests, const char *text)
{
    fputs(requests, stdout);
    print_escaped(text);
    putchar('\n');
}

void roff_begin(const char *name, int section, const char *summary)
{
    fputs(".TH ", stdout);
    for (const char *letter = name; *letter != 0; letter++) {
        putchar(toupper((unsigned char)*letter));
    }
    printf(" %d \"\" \"Flotilla %s\" \"Flotilla Manual\"\n", section, version_text());
    printf(".nh\n.ds AD l\n.ad l\n.SH NAME\n%s", name);
    print_after(" \\- ", summary);
}

void roff_section(const char *title)
{
    printf(".SH %s\n", title);
}

void roff_subsection(const char *title)
{
    print_after(".SS ", title);
}

void roff_paragraph(const char *text)
{
    print_after(".PP\n", text);
}

void roff_item(const char *name, const char *argument, const char *text)
{
    fputs(".TP\n\\fB", stdout);
    print_escaped(name);
    if (argument != NULL) {
        fputs(" \\fI", stdout);
        print_escaped(argument);
    }
    print_after("\\fR\n", text);
}

void roff_line(const char *text)
{
    print_after(".br\n", text);
}

void roff_example(const char *text)
{
    print_after(".RS 4\n.EX\n", text);
    fputs(".EE\n.RE\n", stdout);
}
