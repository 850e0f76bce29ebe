module flotilla/interop/registry_go

go 1.26.0

require (
	flotilla/interop/report v0.0.0
	github.com/twmb/franz-go/pkg/sr v1.9.0
)

replace flotilla/interop/report => ../report
