package link

import "golang.org/x/sys/unix"

// sleepCountingClock keeps counting while the machine is suspended.
const sleepCountingClock = unix.CLOCK_BOOTTIME
