#include "CPages.h"

// Clang 19 and later has C23's #embed, so the pages need no build step.
#pragma clang diagnostic ignored "-Wc23-extensions"

const unsigned char *quorate_common_style(void) {
    static const unsigned char text[] = {
#embed "common.css" suffix(,)
        0};
    return text;
}

const unsigned char *quorate_common_script(void) {
    static const unsigned char text[] = {
#embed "common.js" suffix(,)
        0};
    return text;
}

const unsigned char *quorate_report_page(void) {
    static const unsigned char text[] = {
#embed "report.html" suffix(,)
        0};
    return text;
}

const unsigned char *quorate_dashboard_page(void) {
    static const unsigned char text[] = {
#embed "dashboard/index.html" suffix(,)
        0};
    return text;
}

const unsigned char *quorate_dashboard_script(void) {
    static const unsigned char text[] = {
#embed "dashboard/format.js" suffix(,)
#embed "dashboard/client.js" suffix(,)
#embed "dashboard/health.js" suffix(,)
#embed "dashboard/charts.js" suffix(,)
#embed "dashboard/cluster.js" suffix(,)
#embed "dashboard/main.js" suffix(,)
        0};
    return text;
}
