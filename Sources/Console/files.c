#include "CConsole.h"

#include <string.h>

#pragma clang diagnostic ignored "-Wc23-extensions"

static const struct {
    const char *name;
    const unsigned char *text;
} files[] = {
    {"api.js", (const unsigned char[]){
#embed "Web/api.js" suffix(, 0)
    }},
    {"base.css", (const unsigned char[]){
#embed "Web/base.css" suffix(, 0)
    }},
    {"chart.js", (const unsigned char[]){
#embed "Web/chart.js" suffix(, 0)
    }},
    {"cleanup.js", (const unsigned char[]){
#embed "Web/cleanup.js" suffix(, 0)
    }},
    {"cluster.js", (const unsigned char[]){
#embed "Web/cluster.js" suffix(, 0)
    }},
    {"consumer.js", (const unsigned char[]){
#embed "Web/consumer.js" suffix(, 0)
    }},
    {"consumers.js", (const unsigned char[]){
#embed "Web/consumers.js" suffix(, 0)
    }},
    {"content.js", (const unsigned char[]){
#embed "Web/content.js" suffix(, 0)
    }},
    {"diagram.js", (const unsigned char[]){
#embed "Web/diagram.js" suffix(, 0)
    }},
    {"dom.js", (const unsigned char[]){
#embed "Web/dom.js" suffix(, 0)
    }},
    {"form.js", (const unsigned char[]){
#embed "Web/form.js" suffix(, 0)
    }},
    {"format.js", (const unsigned char[]){
#embed "Web/format.js" suffix(, 0)
    }},
    {"history.js", (const unsigned char[]){
#embed "Web/history.js" suffix(, 0)
    }},
    {"hooks.js", (const unsigned char[]){
#embed "Web/hooks.js" suffix(, 0)
    }},
    {"icon.svg", (const unsigned char[]){
#embed "Web/icon.svg" suffix(, 0)
    }},
    {"index.html", (const unsigned char[]){
#embed "Web/index.html" suffix(, 0)
    }},
    {"job-search.js", (const unsigned char[]){
#embed "Web/job-search.js" suffix(, 0)
    }},
    {"job-states.js", (const unsigned char[]){
#embed "Web/job-states.js" suffix(, 0)
    }},
    {"jobs.js", (const unsigned char[]){
#embed "Web/jobs.js" suffix(, 0)
    }},
    {"live.js", (const unsigned char[]){
#embed "Web/live.js" suffix(, 0)
    }},
    {"main.js", (const unsigned char[]){
#embed "Web/main.js" suffix(, 0)
    }},
    {"message.js", (const unsigned char[]){
#embed "Web/message.js" suffix(, 0)
    }},
    {"messages.js", (const unsigned char[]){
#embed "Web/messages.js" suffix(, 0)
    }},
    {"monitor.js", (const unsigned char[]){
#embed "Web/monitor.js" suffix(, 0)
    }},
    {"overview.js", (const unsigned char[]){
#embed "Web/overview.js" suffix(, 0)
    }},
    {"period.js", (const unsigned char[]){
#embed "Web/period.js" suffix(, 0)
    }},
    {"preview.js", (const unsigned char[]){
#embed "Web/preview.js" suffix(, 0)
    }},
    {"queue-form.js", (const unsigned char[]){
#embed "Web/queue-form.js" suffix(, 0)
    }},
    {"queue.js", (const unsigned char[]){
#embed "Web/queue.js" suffix(, 0)
    }},
    {"recurring.js", (const unsigned char[]){
#embed "Web/recurring.js" suffix(, 0)
    }},
    {"rule.js", (const unsigned char[]){
#embed "Web/rule.js" suffix(, 0)
    }},
    {"scheduled.js", (const unsigned char[]){
#embed "Web/scheduled.js" suffix(, 0)
    }},
    {"search.js", (const unsigned char[]){
#embed "Web/search.js" suffix(, 0)
    }},
    {"send.js", (const unsigned char[]){
#embed "Web/send.js" suffix(, 0)
    }},
    {"session.js", (const unsigned char[]){
#embed "Web/session.js" suffix(, 0)
    }},
    {"sign-in.js", (const unsigned char[]){
#embed "Web/sign-in.js" suffix(, 0)
    }},
    {"storage.js", (const unsigned char[]){
#embed "Web/storage.js" suffix(, 0)
    }},
    {"suggestions.js", (const unsigned char[]){
#embed "Web/suggestions.js" suffix(, 0)
    }},
    {"tail.js", (const unsigned char[]){
#embed "Web/tail.js" suffix(, 0)
    }},
    {"views.css", (const unsigned char[]){
#embed "Web/views.css" suffix(, 0)
    }},
    {"widgets.js", (const unsigned char[]){
#embed "Web/widgets.js" suffix(, 0)
    }},
};

const unsigned char *cconsole_file(const char *name) {
    for (size_t index = 0; index < sizeof files / sizeof *files; index++) {
        if (strcmp(files[index].name, name) == 0) return files[index].text;
    }
    return NULL;
}
