//go:build !linux && !darwin

package link

func systemClock() instant { return runtimeClock() }
