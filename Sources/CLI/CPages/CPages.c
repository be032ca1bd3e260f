#include "CPages.h"

// Pages are files that tools and browsers can open, and the program holds them: clang 19 and later has C23's #embed.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char report[] = {
#embed "report.html"
};
const unsigned long quorate_report_page_size = sizeof report;
const unsigned char *quorate_report_page_bytes(void) { return report; }

static const unsigned char dashboard[] = {
#embed "dashboard.html"
};
const unsigned long quorate_dashboard_page_size = sizeof dashboard;
const unsigned char *quorate_dashboard_page_bytes(void) { return dashboard; }
