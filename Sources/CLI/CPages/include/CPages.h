#ifndef CPAGES_H
#define CPAGES_H

/// The pages, and their sizes in bytes.
const unsigned char *quorate_report_page_bytes(void);
extern const unsigned long quorate_report_page_size;
const unsigned char *quorate_dashboard_page_bytes(void);
extern const unsigned long quorate_dashboard_page_size;

#endif
