#ifndef CPAGES_H
#define CPAGES_H

/// The parts of the web pages, as NUL-terminated UTF-8.
const unsigned char *quorate_common_style(void);
const unsigned char *quorate_common_script(void);
const unsigned char *quorate_report_page(void);
const unsigned char *quorate_dashboard_page(void);
const unsigned char *quorate_dashboard_script(void);

#endif
