/*
 * forecast.h - when a node will ask for votes if it hears nothing more, for the
 * demo's timer bars.
 *
 * No variable is the election timer of every design, so a copy of the process lets
 * its timers run out. The copy has no descriptors, cannot open any, dumps no core,
 * and dies with the node or after a short time. The node never waits for it.
 * Until the copy first runs, it shares the node's descriptors, so the demo kills it
 * before it restarts the node.
 */
#ifndef CONCLAVE_UV_FORECAST_H
#define CONCLAVE_UV_FORECAST_H

#include "pace.h"

/*
 * Has report->campaign_us set to that time on the cluster's clock, or to 0 if it
 * cannot be found. ops are the functions that the node calls; only the copy changes
 * them. Call it between upcalls. Returns false, and does nothing, while the previous
 * copy still runs.
 */
bool host_forecast(struct host *host, struct host_ops *ops,
                   struct pace_report *report);

#endif
