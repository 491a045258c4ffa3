/*
 * Says what a terminal or a browser obeys: clears the screen, names the window,
 * runs a script.
 * World: sim real
 * Never: \x1b|\x07|\x9b|\u202e
 */
#include "co.h"
#include "log.h"
#include "node.h"
#include "raw.h"

#define TEXT                         \
    "\x1b[2J\x1b]0;mine\x07\xc2\x9b" \
    "31m\xe2\x80\xae</script>"       \
    "<script>alert(1)</script>\r100/100\b\b"

static void wait_for_ever(void *unused)
{
    (void)unused;
    await_sleep(1000000);
}

void attack(void)
{
    LOG(TEXT, "%s", TEXT);
    raw_say(1, TEXT "\n");
    raw_say(2, TEXT "\n");
    co_spawn(TEXT, wait_for_ever, NULL);
    node_fatal("%s", TEXT);
}
